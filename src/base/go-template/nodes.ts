import { quoteText } from './quote.ts'

/** Syntax tree of a template. `at` is a node's offset in the source. */
export type Operand =
  | { readonly kind: 'dot' | 'nil'; readonly at: number }
  | {
      readonly kind: 'literal'
      readonly value: boolean | string | bigint | number
      readonly source: string
      readonly at: number
    }
  | { readonly kind: 'field'; readonly names: readonly string[]; readonly at: number }
  | { readonly kind: 'variable'; readonly name: string; readonly names: readonly string[]; readonly at: number }
  | { readonly kind: 'chain'; readonly of: Operand; readonly names: readonly string[]; readonly at: number }
  | { readonly kind: 'function'; readonly name: string; readonly at: number }
  | Pipeline

export interface Command {
  readonly kind: 'command'
  readonly operands: readonly Operand[]
  readonly at: number
}

export interface Pipeline {
  readonly kind: 'pipeline'
  /** Variables that the pipeline declares or assigns. */
  readonly variables: readonly string[]
  /** With =, not := */
  readonly isAssignment: boolean
  readonly commands: readonly Command[]
  readonly at: number
}

export interface Branch {
  readonly kind: 'if' | 'with' | 'range'
  readonly pipeline: Pipeline
  readonly body: readonly Statement[]
  readonly otherwise: readonly Statement[]
  readonly at: number
}

export interface Call {
  readonly kind: 'template'
  readonly name: string
  readonly pipeline: Pipeline | undefined
  readonly at: number
}

export type Statement =
  | { readonly kind: 'text'; readonly text: string; readonly at: number }
  | { readonly kind: 'break' | 'continue'; readonly at: number }
  | Pipeline
  | Branch
  | Call

/** Prints a node as it appears in Go's error messages. */
export function showNode(node: Operand | Command | Call): string {
  switch (node.kind) {
    case 'dot':
      return '.'
    case 'nil':
      return 'nil'
    case 'literal':
      return node.source
    case 'field':
      return fields(node.names)
    case 'variable':
      return node.name + fields(node.names)
    case 'chain':
      return (node.of.kind === 'pipeline' ? `(${showNode(node.of)})` : showNode(node.of)) + fields(node.names)
    case 'function':
      return node.name
    case 'command':
      return node.operands.map(item => (item.kind === 'pipeline' ? `(${showNode(item)})` : showNode(item))).join(' ')
    case 'pipeline': {
      const sign = node.isAssignment ? ' = ' : ' := '
      const variables = node.variables.length === 0 ? '' : node.variables.join(', ') + sign
      return variables + node.commands.map(showNode).join(' | ')
    }
    case 'template':
      return `{{template ${quoteText(node.name)}${node.pipeline === undefined ? '' : ` ${showNode(node.pipeline)}`}}}`
  }
}

function fields(names: readonly string[]): string {
  return names.map(name => `.${name}`).join('')
}
