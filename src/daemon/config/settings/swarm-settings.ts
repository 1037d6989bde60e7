import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { working } from './setting.ts'
import { badConfig, integerType, LIST, SWITCH, TEXT, textType, type SettingType } from './setting-types.ts'

/** "90s", "30m", "24h", "7d", "1h30m". */
const DURATION_MS: SettingType<number> = (() => {
  const parse = (text: string, name: string): number => {
    const ms = Math.round((parseDurationWithDaysNs(text) ?? 0) / 1e6)
    if (ms < 1000) throw badConfig(`${name}: invalid duration: '${text}'; give 30m, 24h or 7d`)
    return ms
  }
  const text = textType(value => value)
  return {
    flagForm: 'word',
    fromFlag: (words, name) => parse(text.fromFlag(words, name), name),
    fromJson: (value, name) => parse(text.fromJson(value, name), name),
  }
})()

/** A busy process cannot keep a shorter tick. */
const RAFT_TICK_MIN_MS = 10

/** Settings that dockerd does not have, and its two for Raft timing. */
export const SWARM_SETTINGS = {
  swarmManagers: working({
    flag: '--swarm-manager <name>',
    key: 'swarm-managers',
    type: LIST,
    fallback: [],
    reloadable: true,
    help: 'Fallback address of managers, if all known addresses fail: HOST[:PORT]',
  }),
  swarmTaskAccess: working({
    flag: '--swarm-task-access',
    key: 'swarm-task-access',
    type: SWITCH,
    fallback: true,
    reloadable: true,
    help: "Let managers access the containers of this host's tasks, with docker exec, logs or cp (default true)",
  }),
  swarmShareLayers: working({
    flag: '--swarm-share-layers',
    key: 'swarm-share-layers',
    type: SWITCH,
    fallback: true,
    reloadable: true,
    help: "Take the layers of tasks' images from other nodes, and serve them to those (default true)",
  }),
  swarmBackupFolder: working({
    flag: '--swarm-backup-dir <dir>',
    key: 'swarm-backup-dir',
    type: TEXT,
    fallback: '',
    reloadable: true,
    help: 'Directory for the encrypted swarm backups of a manager; use storage outside this host',
  }),
  swarmBackupIntervalMs: working({
    flag: '--swarm-backup-interval <duration>',
    key: 'swarm-backup-interval',
    type: DURATION_MS,
    fallback: 86_400_000,
    reloadable: true,
    help: 'Time between swarm backups, such as 30m or 7d (default 24h)',
  }),
  swarmBackupsKept: working({
    flag: '--swarm-backup-keep <count>',
    key: 'swarm-backup-keep',
    type: integerType(1),
    fallback: 7,
    reloadable: true,
    help: 'Number of swarm backups to keep on each manager (default 7)',
  }),
  swarmBackupPassphraseFile: working({
    flag: '--swarm-backup-passphrase-file <file>',
    key: 'swarm-backup-passphrase-file',
    type: TEXT,
    fallback: '',
    reloadable: true,
    help: 'File with the passphrase of the swarm backups; keep a copy elsewhere',
  }),
  swarmRaftTickMs: working({
    flag: '--swarm-raft-tick <milliseconds>',
    key: 'swarm-raft-tick',
    type: integerType(RAFT_TICK_MIN_MS),
    fallback: 100,
    help: 'Duration of a Raft tick; set the same on all managers, and a longer one on slow links (default 100)',
  }),
  swarmRaftHeartbeatTick: working({
    key: 'swarm-raft-heartbeat-tick',
    type: integerType(0),
    fallback: 0,
    help: 'Raft ticks between heartbeats of the leader, if this host initializes the swarm (default 1)',
  }),
  swarmRaftElectionTick: working({
    key: 'swarm-raft-election-tick',
    type: integerType(0),
    fallback: 0,
    help: 'Raft ticks before an election without a leader, if this host initializes the swarm (default: 10 heartbeats)',
  }),
} as const
