/** The keys under which cifs takes a password. */
const PASSWORD = 'pass(?:word)?2?='

/** Splits options of `mount -o` at commas. A comma in a password is doubled, and stays so for the kernel. */
export function splitMountOptions(options: string): readonly string[] {
  return options.match(new RegExp(`${PASSWORD}(?:[^,]|,,)*|[^,]+`, 'g')) ?? []
}

/**
 * Masks passwords in mount options, for messages. Options without a value that follow a password are masked too: they
 * may be the rest of a password whose comma was not doubled.
 */
export function withoutPasswords(options: string): string {
  return options
    .replace(new RegExp(`(^|,)(${PASSWORD})(?:[^,]|,,)*(?:,[^,=]+(?=,|$))*`, 'g'), '$1$2********')
    .replace(/(^|,)(user(?:name)?=[^,%]*%)[^,]*/g, '$1$2********')
}

/** The kernel's tables of mounts, and /etc/fstab, write space, tab, newline and backslash as octal. */
export function unescapeMountPath(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)))
}
