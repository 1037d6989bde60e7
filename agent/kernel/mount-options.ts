/** The keys under which cifs takes a password. */
const PASSWORD = 'pass(?:word)?2?='

/** Splits options of `mount -o` at commas. A comma in a password is doubled, and stays so for the kernel. */
export function splitMountOptions(options: string): readonly string[] {
  return options.match(new RegExp(`${PASSWORD}(?:[^,]|,,)*|[^,]+`, 'g')) ?? []
}

/**
 * Options as messages may show them. Words without a value that follow a password are hidden with it: they may be its
 * rest, after a comma that was not doubled.
 */
export function withoutPasswords(options: string): string {
  return options
    .replace(new RegExp(`(^|,)(${PASSWORD})(?:[^,]|,,)*(?:,[^,=]+(?=,|$))*`, 'g'), '$1$2********')
    .replace(/(^|,)(user(?:name)?=[^,%]*%)[^,]*/g, '$1$2********')
}
