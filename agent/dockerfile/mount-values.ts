import { csvFields } from '../../src/base/text/csv-fields.ts'

/** The fields of a RUN --mount as written, with keys in lower case; a key alone is "true". The builder checks them. */
export function mountValues(option: string): ReadonlyMap<string, string> {
  return new Map(
    (csvFields(option) ?? []).map(field => {
      const at = field.indexOf('=')
      return at < 0 ? [field.toLowerCase(), 'true'] : [field.slice(0, at).toLowerCase(), field.slice(at + 1)]
    }),
  )
}
