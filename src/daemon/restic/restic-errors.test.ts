import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseBackupSettings } from '../../api/swarm/volume/backup-settings.ts'
import { resticError } from './restic-errors.ts'

// The error of restic 0.17.3 is in https://github.com/NethServer/dev/issues/7598
test('an SELinux label that restic 0.17 cannot remove is not blamed on the repository', () => {
  const settings = parseBackupSettings('RESTIC_REPOSITORY=/backups\nRESTIC_PASSWORD=secret')
  const line = 'ignoring error for /data: xattr.LRemove /stage/data security.selinux: permission denied'
  assert.match(resticError([line], settings).message, /SELinux; install restic 0\.18/)
})
