import { Document, visit } from 'yaml'
import { plainScalar } from './plain-scalar.ts'

/** Special words of YAML 1.1: `y` and `on` are true, `<<` merges and `=` is a default value. */
const WORD = /^(y|n|yes|no|on|off|true|false|null|~|<<|=|[-+]?\.(inf|nan))$/i
/** Numbers, including groups (1_000), base 60 (12:30:45), octal and hexadecimal, and dates. */
const NUMBER = /^([-+\d_.,:]+|[-+\d_.,:]*e[-+]?\d+|[-+]?0[box][\da-f_]*|\d{4}-\d.*)$/i
/** Line breaks of YAML 1.1, and characters that YAML does not allow. */
const ESCAPED = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028\u2029\ufeff]/

/**
 * Writes plain data so that readers of YAML 1.1 (PyYAML, Ruby, docker-compose 1) and 1.2 get the same result. Texts
 * that any of them would misread are quoted.
 */
export function writeYaml(content: unknown): string {
  const document = new Document(content, { aliasDuplicateObjects: false })
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value === 'string' && !mayStayUnquoted(node.value)) node.type = 'QUOTE_DOUBLE'
    },
  })
  // ESCAPED characters occur only in quoted strings, where the library leaves them unescaped.
  return document
    .toString({ lineWidth: 0 })
    .replace(new RegExp(ESCAPED, 'g'), found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

function mayStayUnquoted(text: string): boolean {
  if (ESCAPED.test(text)) return false
  if (text.includes('\n')) return !/^\s/.test(text)
  return plainScalar(text) === text && !text.includes('\t') && !WORD.test(text) && !NUMBER.test(text)
}
