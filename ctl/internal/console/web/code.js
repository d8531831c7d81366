// A text area with line numbers and syntax highlighting.
//
// The text area alone holds the value, and handles input, selection and undo. Its text is transparent, and a copy behind
// it has the colors and the numbers. Both have the same font and width, so they wrap at the same places.

import {h} from "./dom.js";
import {classHighlighter, highlightCode, json, yaml} from "./lezer/lezer.js";

/** @type {Record<string, import("./lezer/lezer.js").Parser | undefined>} */
const parsers = {json, yaml};

// The limits of the work for each keystroke.
const highlightedMax = 100000; // characters
const numberedMax = 20000; // lines
const parseTimeMax = 300; // milliseconds

/** @typedef {[text: string, classes: string][]} Tokens of one line */

/**
 * Returns nothing if the text is too long, or nested so deeply that the parser is slow or overflows the stack.
 * @param {string} text
 * @param {import("./lezer/lezer.js").Parser} parser
 */
function highlight(text, parser) {
  if (text.length > highlightedMax) return undefined;
  /** @type {Tokens[]} */
  const lines = [[]];
  const parse = parser.startParse(text), deadline = performance.now() + parseTimeMax;
  try {
    let tree;
    while (!(tree = parse.advance())) {
      if (text.length > 1000 && performance.now() > deadline) return undefined; // a short text is late only on a busy machine
    }
    highlightCode(text, tree, classHighlighter, (token, classes) => {
      const line = lines[lines.length - 1], last = line.at(-1);
      if (last?.[1] === classes) last[0] += token;
      else line.push([token, classes]);
    }, () => lines.push([]));
  } catch {
    return undefined;
  }
  return lines;
}

export class CodeField {
  #copy = h("div", {class: "copy", inert: true});
  #limit = h("p", {id: "code-limit", class: "hint", hidden: true});
  /** @type {string[]} the tokens of each line of the copy, as JSON */
  #drawn = [];

  /** @param {HTMLTextAreaElement} area */
  constructor(area) {
    this.area = area;
    this.element = h("div", {class: "stack code"}, h("div", {class: "layers"}, this.#copy, area), this.#limit);
    area.onscroll = () => this.#follow();
  }

  /**
   * Draws the text area's current text.
   * @param {string} syntax
   */
  draw(syntax) {
    const text = this.area.value, texts = text.split("\n", numberedMax + 1), plain = texts.length > numberedMax, parser = parsers[syntax];
    const highlighted = !plain && parser && highlight(text, parser);
    /** @type {Tokens[]} */
    const lines = plain ? [] : highlighted || texts.map(line => [[line, ""]]);
    this.#limit.textContent = plain ? "The value has too many lines for line numbers and highlighting." : "The value is too large or too deeply nested for highlighting.";
    this.#limit.hidden = !plain && (!parser || Boolean(highlighted));
    this.element.classList.toggle("plain", plain);
    this.element.style.setProperty("--digits", String(Math.max(2, String(lines.length).length)));
    this.#replace(lines);
    this.#follow();
  }

  /** @param {number | undefined} line the line with an error, from 1 */
  markError(line) {
    this.#copy.querySelector(".error")?.classList.remove("error");
    if (line) this.#copy.children[line - 1]?.classList.add("error");
  }

  /** @param {number} line from 1 */
  select(line) {
    const lines = this.area.value.split("\n"), start = lines.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, 0);
    this.area.setSelectionRange(start, start);
    this.area.focus(); // scrolls to the caret
    this.area.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
  }

  #follow() {
    this.#copy.scrollTop = this.area.scrollTop;
  }

  /**
   * Replaces the lines between the unchanged first and last lines.
   * @param {Tokens[]} lines
   */
  #replace(lines) {
    const old = this.#drawn, fresh = this.#drawn = lines.map(tokens => JSON.stringify(tokens)), most = Math.min(old.length, fresh.length);
    let first = 0, last = 0;
    while (first < most && old[first] === fresh[first]) first++;
    while (first + last < most && old.at(-1 - last) === fresh.at(-1 - last)) last++;
    const range = new Range(), replacement = new DocumentFragment();
    for (const tokens of lines.slice(first, lines.length - last)) {
      const line = replacement.appendChild(h("div"));
      for (const [text, classes] of tokens) line.append(classes ? h("span", {class: classes}, text) : text);
    }
    range.setStart(this.#copy, first);
    range.setEnd(this.#copy, old.length - last);
    range.deleteContents();
    range.insertNode(replacement);
  }
}
