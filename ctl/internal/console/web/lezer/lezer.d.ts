// The types of the part of lezer.js that the console uses.

type Tree = {readonly length: number};
type Highlighter = {style(tags: never): string | null};

export type Parser = {startParse(text: string): {advance(): Tree | null}};

export const json: Parser, yaml: Parser, classHighlighter: Highlighter;

export function highlightCode(text: string, tree: Tree, highlighter: Highlighter,
  putText: (text: string, classes: string) => void, putBreak: () => void): void;
