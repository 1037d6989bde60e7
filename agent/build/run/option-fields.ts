import { csvFields } from '../../../src/base/text/csv-fields.ts'

/** `key=value`, or a key alone. */
export interface OptionField {
  /** In lower case. */
  readonly key: string
  readonly value: string | undefined
  /** As written. */
  readonly text: string
}

/** The fields of an option such as `--mount`; undefined when its quotes are wrong. */
export function optionFields(option: string): readonly OptionField[] | undefined {
  return csvFields(option)?.map(text => {
    const at = text.indexOf('=')
    return {
      key: (at < 0 ? text : text.slice(0, at)).toLowerCase(),
      value: at < 0 ? undefined : text.slice(at + 1),
      text,
    }
  })
}

/** A boolean as Go reads it; a key alone is true. Undefined for other words. */
export function switchOf(value = 'true'): boolean | undefined {
  if (/^(1|t|T|true|True|TRUE)$/.test(value)) return true
  return /^(0|f|F|false|False|FALSE)$/.test(value) ? false : undefined
}
