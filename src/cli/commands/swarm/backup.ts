import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { withPath } from '../../file-error.ts'
import { checkWritable } from '../../files.ts'
import { describeBackup, PASSPHRASE_FLAGS, passphraseHeader, readPassphrase } from '../../swarm/backup-file.ts'

export const SWARM_BACKUP = command({
  usage: '[OPTIONS] FILE',
  note:
    "'shoal backup enable' also saves volumes and images, every night. Choose this command if you have no " +
    'repository, or want one file with the secrets and the CA key before an upgrade.',
  examples: ['shoal swarm backup --passphrase-file passphrase.txt cluster.backup'],
  words: [1, 1],
  flags: PASSPHRASE_FLAGS,
  run: async (context, { words: [file = ''], flags }) => {
    const passphrase = await readPassphrase(context, flags['passphrase-file'])
    await checkWritable(file)
    const { replaceFileFrom } = await import('../../../system/replace-file.ts')
    const stream = await context
      .api()
      .stream('POST', '/shoal/swarm/backup', { headers: passphraseHeader(passphrase), signal: context.signal })
    let summary = ''
    await replaceFileFrom(file, stream, {
      sync: true,
      check: async path => {
        summary = await describeBackup(path, passphrase)
      },
    }).catch((error: unknown) => {
      throw withPath(error, file)
    })
    print(context, summary)
  },
})

export const SWARM_VERIFY = command({
  usage: '[OPTIONS] FILE',
  examples: ['shoal swarm verify --passphrase-file passphrase.txt cluster.backup'],
  words: [1, 1],
  flags: PASSPHRASE_FLAGS,
  run: async (context, { words: [file = ''], flags }) => {
    print(context, await describeBackup(file, await readPassphrase(context, flags['passphrase-file'])))
  },
})
