import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/**
 * Matches the temporary folders that can hold an ssh control socket. macOS limits socket paths to 104 bytes, and ssh
 * appends 17 bytes to the path and interprets spaces and % in it.
 */
const USABLE = /^[\w./+-]{1,64}$/

/** Makes a private, temporary folder for a socket of OpenSSH with a short name. */
export function makeSocketFolder(): string {
  return mkdtempSync(join(USABLE.test(tmpdir()) ? tmpdir() : '/tmp', 'shoal-ssh-'))
}
