import type { CliContext } from '../cli-context.ts'
import { text } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { readNamedFile } from '../files.ts'

const PASSPHRASE_VARIABLE = 'SHOAL_BACKUP_PASSPHRASE'

export const PASSPHRASE_FLAGS = {
  'passphrase-file': text(`File with the passphrase, or - for standard input (default $${PASSPHRASE_VARIABLE})`),
}

export function passphraseHeader(passphrase: string): Readonly<Record<string, string>> {
  return { 'x-shoal-passphrase': Buffer.from(passphrase).toString('base64') }
}

export async function readPassphrase({ environment, stdin }: CliContext, file: string | undefined): Promise<string> {
  if (file === undefined) {
    const passphrase = environment[PASSPHRASE_VARIABLE] ?? ''
    if (passphrase === '')
      throw badUsage(`a passphrase is required: use --passphrase-file or set ${PASSPHRASE_VARIABLE}`)
    return passphrase
  }
  if (file !== '-') return withoutLineEnd(readNamedFile(file).toString())
  let text = ''
  for await (const chunk of stdin) text += String(chunk)
  return withoutLineEnd(text)
}

function withoutLineEnd(text: string): string {
  return text.replace(/\r?\n$/, '')
}
