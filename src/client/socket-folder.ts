import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Usable temporary folders. macOS limits socket paths to 104 bytes; ssh adds 17, and interprets spaces and %. */
const USABLE = /^[\w./+-]{1,64}$/

/** Makes a private, temporary folder for a socket of OpenSSH with a short name. */
export function makeSocketFolder(): string {
  return mkdtempSync(join(USABLE.test(tmpdir()) ? tmpdir() : '/tmp', 'shoal-ssh-'))
}
