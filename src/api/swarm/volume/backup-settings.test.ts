import assert from 'node:assert/strict'
import test from 'node:test'
import { keepOptions, readBackupPolicy } from './volume-labels.ts'
import {
  decodeSettings,
  formatVariables,
  parseBackupSettings,
  parseRepository,
  parseVariables,
} from './backup-settings.ts'

test('settings are read as people write and save them', () => {
  for (const [text, expected] of [
    ['RESTIC_PASSWORD=plain', 'plain'],
    ['# note\n\n  export RESTIC_PASSWORD = two words  # note\n', 'two words'],
    ['RESTIC_PASSWORD=#a#b=$c\\', '#a#b=$c\\'],
    ['RESTIC_PASSWORD= # none', ''],
    [String.raw`RESTIC_PASSWORD='it'\''s "$x" # \n' # note`, String.raw`it's "$x" # \n`],
    [String.raw`RESTIC_PASSWORD="a \"b\" \$c \\ \n"`, String.raw`a "b" $c \ \n`],
    ['\uFEFFRESTIC_PASSWORD="one\r\ntwo"\r\n', 'one\ntwo'],
  ] as const) {
    assert.equal(parseVariables(text)['RESTIC_PASSWORD'], expected, text)
    assert.deepEqual(parseVariables(formatVariables({ RESTIC_PASSWORD: expected })), { RESTIC_PASSWORD: expected })
  }
  assert.equal(decodeSettings(Buffer.from('\uFEFFRESTIC_PASSWORD=é\r\n', 'utf16le')), 'RESTIC_PASSWORD=é\n')
})

test('wrong settings are refused with the remedy, and without their values', () => {
  const folder = 'RESTIC_REPOSITORY=/srv/backups\n'
  const at = (repository: string): string => `RESTIC_PASSWORD=hunter2\nRESTIC_REPOSITORY=${repository}\n`
  for (const [text, message] of [
    [folder, /RESTIC_PASSWORD is missing/],
    [`${folder}hunter2=`, /line 2 is not NAME=VALUE/],
    [`${folder}RESTIC_PASSWORD='hunter2`, /line 2: the quotes of RESTIC_PASSWORD are not closed/],
    [`${folder}RESTIC_PASSWORD="hunter2" x`, /text follows them/],
    [`${folder}RESTIC_PASSWORD='hunter2 '`, /ends with white space/],
    [`${folder}RESTIC_PASSWORD_COMMAND=hunter2`, /put the value itself in RESTIC_PASSWORD/],
    [`${folder}LD_PRELOAD=hunter2`, /LD_PRELOAD is unknown/],
    [at('backups'), /must be an absolute path/],
    [at('rest:https://me:hunter2@example.test/'), /must be an absolute path/],
    [at('s3:https://me:hunter2@example.test/b'), /without a user or password/],
    [at('s3:https://example.test'), /HOST\/BUCKET/],
    [at('s3:example.test/b'), /AWS_ACCESS_KEY_ID is missing/],
    [at('sftp://me:hunter2@example.test/b'), /without a password/],
    [at('sftp:me@-oProxyCommand=x:b'), /sftp:USER@HOST:FOLDER/],
    [`${at('sftp:me@nas:b')}SSH_PRIVATE_KEY=~/.ssh/id`, /not a path/],
    [`${at('sftp:me@nas:b')}SSH_PRIVATE_KEY=-----BEGIN PRIVATE KEY-----`, /SSH_KNOWN_HOSTS is missing/],
  ] as const) {
    assert.throws(() => parseBackupSettings(text), { code: 'bad-backup-settings', message }, text)
    assert.throws(() => parseBackupSettings(text), { message: /^(?!.*hunter2)/ })
  }
})

test('an SFTP repository has both forms of restic', () => {
  for (const [text, user, host, port] of [
    ['sftp:me@nas.example:/srv/a@b:c', 'me', 'nas.example', '22'],
    ['sftp:me@corp@nas:restic', 'me@corp', 'nas', '22'],
    ['sftp://me@[::1]:2222//srv', 'me', '::1', '2222'],
  ] as const)
    assert.deepEqual(parseRepository(text), { kind: 'sftp', server: { user, host, port } })
})

test('retention takes the rules of restic forget, and a schedule needs a repository', () => {
  assert.deepEqual(keepOptions('last=3, Daily=7 --keep-within=1y6m'), [
    '--keep-last=3',
    '--keep-daily=7',
    '--keep-within=1y6m',
  ])
  for (const text of ['7', 'last=0', 'daily', 'within=2w', 'tag=x']) assert.equal(keepOptions(text), undefined, text)
  assert.throws(() => readBackupPolicy({ 'shoal.volume.backup.schedule': '@daily' }), /needs a repository/)
  assert.throws(() => readBackupPolicy({ 'shoal.volume.backup': '/srv/backups' }), /takes the name of a secret/)
})
