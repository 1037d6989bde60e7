import type { BackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import { TEXT as PREPARE } from './prepare-stage.sh.js'

/** Name of the list of sparse files at the root of a backup: their paths, each ended by a zero byte. */
export const SPARSE_LIST = '.sparse-files'

export interface ResticFolders {
  /** An empty folder; restic runs in a tmpfs that is mounted there. */
  readonly stage: string
  readonly cache: string
}

/** What restic finds in its working directory. */
export interface Stage {
  /** Folders of the node, by the name under which they appear (D-1351). */
  readonly volumes?: ReadonlyMap<string, string>
  readonly isWritable?: boolean
  readonly sparseList?: Uint8Array
}

export interface ResticCommand {
  readonly argv: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly input: Uint8Array
}

/** Nothing of the node's own SSH setup is used. A dead connection ends after 20 s. */
const SSH_OPTIONS = [
  'BatchMode=yes',
  'IdentitiesOnly=yes',
  'IdentityAgent=none',
  'IdentityFile=.settings/key',
  'StrictHostKeyChecking=yes',
  'UserKnownHostsFile=.settings/known_hosts',
  'GlobalKnownHostsFile=/dev/null',
  'UpdateHostKeys=no',
  'ConnectTimeout=20',
  'ServerAliveInterval=5',
  'ServerAliveCountMax=4',
]

/** Each program executes the next one, so the process is restic in the end. It is killed when the daemon dies. */
export function resticCommand(
  program: string,
  folders: ResticFolders,
  settings: BackupSettings,
  args: readonly string[],
  stage: Stage,
): ResticCommand {
  const files = {
    password: settings.passphrase,
    key: settings.sshKey,
    known_hosts: settings.knownHosts,
    ca: settings.caCertificate,
    // restic may exit before it has passed on ssh's last line, which is the one that names the cause.
    ssh: 'exec ssh "$@" 2>&3',
  }
  const lines = Object.entries(files).map(([name, text]) => `${name} ${Buffer.from(`${text}\n`).toString('base64')}\n`)
  return {
    argv: [
      ...['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount', '--propagation', 'slave'],
      ...['sh', '-c', PREPARE, 'sh', folders.stage, stage.isWritable === true ? 'rw' : 'ro', SPARSE_LIST],
      ...[...(stage.volumes ?? [])].flat(),
      ...['--', program, '--cleanup-cache', ...connectionOptions(settings), ...args],
    ],
    env: {
      ...settings.environment,
      RESTIC_REPOSITORY: settings.repository,
      RESTIC_PASSWORD_FILE: '.settings/password',
      RESTIC_CACHE_DIR: folders.cache,
      RESTIC_PROGRESS_FPS: '1',
      TMPDIR: folders.cache,
      TZ: 'UTC',
    },
    input: Buffer.concat([Buffer.from(`${lines.join('')}\n`), stage.sparseList ?? Buffer.alloc(0)]),
  }
}

function connectionOptions({ place, caCertificate }: BackupSettings): readonly string[] {
  if (place.kind !== 'sftp') return caCertificate === '' ? [] : ['--cacert', '.settings/ca']
  const { user, host, port } = place.server
  const options = SSH_OPTIONS.map(option => `-o ${option}`).join(' ')
  return ['-o', `sftp.command=sh .settings/ssh -F /dev/null ${options} -l ${user} -p ${port} -s ${host} sftp`]
}
