import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { duration, toggle } from '../../command/flag.ts'
import { openFile } from '../../files.ts'
import { describeState, PASSPHRASE_FLAGS, passphraseHeader, readPassphrase } from '../../swarm/backup-file.ts'
import { joinCommand } from '../../swarm/swarm-api.ts'
import { ADDRESS_FLAGS, DEFAULT_LISTEN_ADDRESS } from './address-flags.ts'

const WORKER_GRACE_SECONDS = 600
const REMAINING_STEPS = `
This backup has no volumes and no images. If other hosts are lost too:
  1. Restore their volumes: shoal volume status, then shoal volume restore --force VOLUME
  2. Remove them: shoal node rm --force NODE
In any case:
  3. Build or push your own images again: shoal up, shoal stack sync STACK or shoal machine push
  4. Turn on backups, since swarm-backup-dir was a setting of the old managers: shoal backup enable FILE
"shoal status" lists what is left.`

export const SWARM_RESTORE = command({
  usage: '[OPTIONS] FILE',
  examples: ['shoal swarm restore --passphrase-file passphrase.txt cluster.backup'],
  words: [1, 1],
  flags: {
    ...ADDRESS_FLAGS,
    ...PASSPHRASE_FLAGS,
    trial: toggle('Rehearse: leave out alerts, schedules, followed stacks, backups and certificate orders'),
    'worker-grace': duration('Wait this long for workers to reconnect before moving their tasks (default 10m)'),
  },
  run: async (context, { words: [file = ''], flags }) => {
    const grace = flags['worker-grace']
    const graceSeconds = grace === undefined ? WORKER_GRACE_SECONDS : Math.ceil(grace / 1e9)
    const body = await openFile(file)
    const headers = passphraseHeader(await readPassphrase(context, flags['passphrase-file']))
    const { NodeID, Summary } = await context
      .api()
      .json('POST', flags.trial ? '/shoal/swarm/trial-restore' : '/shoal/swarm/restore', {
        body,
        signal: context.signal,
        headers: { 'content-type': 'application/octet-stream', ...headers },
        query: {
          listenAddr: flags['listen-addr'] ?? DEFAULT_LISTEN_ADDRESS,
          advertiseAddr: flags['advertise-addr'],
          dataPathAddr: flags['data-path-addr'],
          workerGraceSeconds: graceSeconds,
        },
      })
    print(
      context,
      `${describeState(Summary)}\n\nSwarm restored: current node (${NodeID}) is now its only manager.\n\nWorkers ` +
        "find it by themselves where a manager's address is one they know. To any other, and within " +
        `${graceSeconds / 60} minutes so that their tasks go on running, say where it is:\n\n    ` +
        `${await joinCommand(context, 'worker', NodeID)}\n\nHosts that were managers leave (docker swarm leave ` +
        '--force) and join again.',
    )
    print(context, REMAINING_STEPS)
  },
})
