import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'

/** A command that describes the files of smallPaxTar() in the current directory. */
export const LIST_PAX_FILES = 'cat caf*; busybox stat -c "%n %u:%g %a" own fifo device'
/** What it prints after dockerd has unpacked them. */
export const PAX_FILES = 'one\ntwo\nown 1234567890:1234567890 644\nfifo 0:0 666\ndevice 0:0 666\n'

/**
 * An archive by GNU tar with names that differ only in a byte that is no UTF-8, an owner and a time that need pax
 * records, special files, and the attribute `user.note`. Needs root.
 */
export function smallPaxTar(): Buffer {
  const cwd = mkdtempSync('/tmp/shoal-pax-')
  const script = String.raw`umask 022
    echo one >$'caf\xe8'; echo two >$'caf\xe9'
    touch -d @1600000000.5 own; chown 1234567890:1234567890 own
    mkfifo -m 666 fifo; mknod -m 666 device c 1 3
    tar -c --format=posix --numeric-owner --pax-option=SCHILY.xattr.user.note:=kept *`
  try {
    return execFileSync('bash', ['-ec', script], { cwd, env: { ...process.env, LC_ALL: 'C' } })
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}
