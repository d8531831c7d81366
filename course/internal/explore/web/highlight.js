// Marks the parts of the picture that a lesson's text is about. sim/scenario_annotate.go defines their names.

/** The attribute by which a highlight finds an element. @param {...(string | false | undefined)} names */
export const named = (...names) => ({"data-names": names.filter(Boolean).join("|")});

/** Marks the elements that have one of these names, and no others. @param {string[]} names */
export function highlight(names) {
  for (const e of document.querySelectorAll(names.length ? "[data-names]" : ".lit")) {
    e.classList.toggle("lit", (e.getAttribute("data-names") || "").split("|").some((name) => names.includes(name)));
  }
}
