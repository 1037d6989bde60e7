import type { SopsDocument, SopsMap, SopsNode, SopsValue } from './sops-document.ts'

const INDENT = '    '
const BARE = /^(?!(?:y|n|yes|no|on|off|true|false|null)$)[a-z_/][\w./@-]*$/i
const YAML_FLOATS: Readonly<Record<string, string>> = { NaN: '.nan', '+Inf': '.inf', '-Inf': '-.inf' }

/** The data of a binary file, which sops keeps under one key. */
export function binaryData({ format, trees: [tree, ...others] }: SopsDocument): Buffer | undefined {
  const [[key, value] = [], ...rest] = tree?.entries ?? []
  const hasOnlyDataKey = format !== 'dotenv' && others.length === 0 && rest.length === 0 && key === 'data'
  return hasOnlyDataKey && value !== undefined && 'type' in value && ['str', 'bytes'].includes(value.type)
    ? value.bytes
    : undefined
}

/**
 * Serializes a decrypted file with the values that `sops decrypt` prints.
 * @param name the file name; as in sops, its extension distinguishes a binary file from JSON or YAML whose only key is
 * `data`
 */
export function writePlain(document: SopsDocument, name: string): Buffer {
  const { format, trees } = document
  const data = /\.(json|ya?ml)$/.test(name) ? undefined : binaryData(document)
  if (data !== undefined) return data
  if (format === 'dotenv') return Buffer.from(trees.map(dotenvText).join(''))
  if (format === 'json') return Buffer.from(trees.map(tree => `${jsonText(tree, '')}\n`).join(''))
  return Buffer.from(trees.map(tree => `${yamlLines(tree).join('\n')}\n`).join('---\n'))
}

/** A value as text, as for an environment variable. Booleans are in lower case. */
export function valueText({ type, bytes }: SopsValue): string {
  return type === 'bool' ? bytes.toString().toLowerCase() : bytes.toString()
}

function dotenvText({ entries }: SopsMap): string {
  return entries
    .map(([name, value]) => `${name}=${'type' in value ? valueText(value).replaceAll('\n', '\\n') : ''}\n`)
    .join('')
}

function jsonText(node: SopsNode, indent: string): string {
  if ('type' in node) {
    if (node.type === 'null') return 'null'
    if (node.type === 'float') return String(Number(valueText(node)))
    return ['int', 'bool'].includes(node.type) ? valueText(node) : JSON.stringify(valueText(node))
  }
  const inner = `${indent}\t`
  const [open, close, lines] =
    'items' in node
      ? ['[', ']', node.items.map(item => jsonText(item, inner))]
      : ['{', '}', node.entries.map(([key, value]) => `${JSON.stringify(key)}: ${jsonText(value, inner)}`)]
  return lines.length === 0 ? open + close : `${open}\n${inner}${lines.join(`,\n${inner}`)}\n${indent}${close}`
}

function yamlLines(node: SopsNode): readonly string[] {
  if ('type' in node) return [yamlValue(node)]
  if (!isBlock(node)) return ['items' in node ? '[]' : '{}']
  if ('items' in node)
    return node.items.flatMap(item => yamlLines(item).map((line, at) => (at === 0 ? '- ' : '  ') + line))
  return node.entries.flatMap(([key, value]) => {
    const [name, lines] = [key === '<<' ? key : yamlText(key), yamlLines(value)]
    return isBlock(value) ? [`${name}:`, ...lines.map(line => INDENT + line)] : [`${name}: ${lines.join('')}`]
  })
}

function isBlock(node: SopsNode): boolean {
  return !('type' in node) && ('items' in node ? node.items : node.entries).length > 0
}

function yamlValue(value: SopsValue): string {
  const text = valueText(value)
  if (value.type === 'null') return 'null'
  if (value.type === 'float') return YAML_FLOATS[text] ?? text
  return ['int', 'bool', 'time'].includes(value.type) ? text : yamlText(text)
}

/** Quotes a string as JSON does, and also escapes characters that YAML forbids or treats as line breaks. */
function yamlText(text: string): string {
  if (BARE.test(text)) return text
  return JSON.stringify(text).replace(
    /[\x7f-\x9f\u2028\u2029\ufeff]/g,
    found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}
