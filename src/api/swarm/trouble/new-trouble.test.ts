import assert from 'node:assert/strict'
import { test } from 'node:test'
import { installRemedy } from '../../../base/host-remedies.ts'
import { safeError } from './new-trouble.ts'

test('the remedy for a missing or old program stays whole, and the text around it is still redacted', () => {
  for (const system of ['ubuntu-22.04', 'rhel', 'rhel-rebuild', 'amazon-linux'] as const)
    for (const program of ['haproxy', 'restic'] as const) {
      const remedy = installRemedy(program, undefined, system)
      assert.equal(
        safeError(`repository /srv/private failed: ${remedy}; see https://user:word@a.test/private`),
        `The repository failed: ${remedy}; see https://a.test.`,
      )
    }
})

test('the location of a backup repository is removed in each of its forms', () => {
  for (const location of ['/srv/private', 'local:/srv/private', 'sftp:me@a.test:private', 's3:a.test/private']) {
    assert.equal(safeError(`wrong passphrase for repository ${location}`), 'Wrong passphrase for the repository.')
    assert.equal(safeError(`there is no repository at ${location}, though`), 'There is no repository, though.')
  }
})

test('other repositories keep their names', () => {
  assert.equal(safeError('no such repository app:1'), 'No such repository app:1.')
})
