/** An element of EC2's responses, which have no mixed content, no CDATA and no attributes that matter. */
export interface XmlElement {
  readonly name: string
  readonly children: XmlElement[]
  text: string
}

const TOKEN = /<\?[^>]*>|<(\/?)([\w:.-]+)(?:\s[^<>]*?)?(\/?)>|([^<]+)/g
const ENTITIES: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"', apos: "'" }

/** The root element; undefined if the text is no complete document. */
export function parseXml(text: string): XmlElement | undefined {
  const document: XmlElement = { name: '', children: [], text: '' }
  const open = [document]
  for (const [, closing, name, empty, content] of text.matchAll(TOKEN)) {
    const parent = open.at(-1) ?? document
    if (content !== undefined) parent.text += decode(content)
    if (name === undefined) continue
    if (closing === '/') {
      if (open.pop()?.name !== name) return undefined
      continue
    }
    const element = { name, children: [], text: '' }
    parent.children.push(element)
    if (empty === '') open.push(element)
  }
  return open.length === 1 ? document.children[0] : undefined
}

/** All elements at a path such as `instancesSet/item`. */
export function select(element: XmlElement, path: string): XmlElement[] {
  return path
    .split('/')
    .reduce((found, step) => found.flatMap(({ children }) => children.filter(({ name }) => name === step)), [element])
}

/** Undefined for an element that is absent or empty. */
export function textAt(element: XmlElement | undefined, path: string): string | undefined {
  return (element && select(element, path)[0]?.text) || undefined
}

function decode(text: string): string {
  return text.replace(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(lt|gt|amp|quot|apos));/gi, (all, code?: string, name?: string) =>
    code === undefined ? (ENTITIES[name ?? ''] ?? all) : String.fromCodePoint(Number(`0${code}`)),
  )
}
