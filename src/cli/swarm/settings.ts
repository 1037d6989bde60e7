import { readFileSync } from 'node:fs'
import type { SwarmSpec } from '../../api/engine/engine-json.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { count, duration, integer, text, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'

type CaConfig = NonNullable<SwarmSpec['CAConfig']>
type ExternalCa = NonNullable<CaConfig['ExternalCAs']>[number]

export const CA_FLAGS = {
  'cert-expiry': duration('Validity period of node certificates (default 2160h)'),
  'external-ca': text('External CA that signs node certificates: protocol=cfssl,url=https://…,cacert=FILE', {
    value: 'external-ca',
  }),
}

/** Flags of both `swarm init` and `swarm update`. */
export const SETTING_FLAGS = {
  ...CA_FLAGS,
  'dispatcher-heartbeat': duration('Heartbeat interval of the nodes (default 5s)'),
  'max-snapshots': count('Accepted for compatibility: there are no snapshot files to retain'),
  'snapshot-interval': count('Number of log entries between Raft snapshots (default 10000)'),
  'task-history-limit': integer('Number of old tasks to retain per replica (default 5)'),
}

export function withSettings(spec: SwarmSpec, flags: FlagValues<typeof SETTING_FLAGS>): SwarmSpec {
  const history = flags['task-history-limit']
  const heartbeat = flags['dispatcher-heartbeat']
  const interval = flags['snapshot-interval']
  const snapshots = flags['max-snapshots']
  const ca = caChanges(flags)
  return {
    ...spec,
    ...(history === undefined ? {} : { Orchestration: { ...spec.Orchestration, TaskHistoryRetentionLimit: history } }),
    ...(heartbeat === undefined ? {} : { Dispatcher: { ...spec.Dispatcher, HeartbeatPeriod: heartbeat } }),
    ...(interval === undefined && snapshots === undefined
      ? {}
      : {
          Raft: {
            ...spec.Raft,
            ...(interval === undefined ? {} : { SnapshotInterval: interval }),
            ...(snapshots === undefined ? {} : { KeepOldSnapshots: snapshots }),
          },
        }),
    ...(Object.keys(ca).length === 0 ? {} : { CAConfig: { ...spec.CAConfig, ...ca } }),
  }
}

export function caChanges(flags: FlagValues<typeof CA_FLAGS>): CaConfig {
  const expiry = flags['cert-expiry']
  const external = flags['external-ca']
  return {
    ...(expiry === undefined ? {} : { NodeCertExpiry: expiry }),
    ...(external === undefined ? {} : { ExternalCAs: [readExternalCa(external)] }),
  }
}

function readExternalCa(spec: string): ExternalCa {
  const fields = new Map(
    spec.split(',').map(part => {
      const at = part.indexOf('=')
      if (at < 0) throw badUsage(`--external-ca: "${part}" is not KEY=VALUE`)
      return [part.slice(0, at).trim().toLowerCase(), part.slice(at + 1)]
    }),
  )
  const [protocol, url, cacert] = ['protocol', 'url', 'cacert'].map(name => fields.get(name))
  if (protocol?.toLowerCase() !== 'cfssl' || url === undefined)
    throw badUsage('--external-ca: expected protocol=cfssl,url=https://…')
  const options = [...fields].filter(([name]) => !['protocol', 'url', 'cacert'].includes(name))
  return {
    Protocol: 'cfssl',
    URL: url,
    CACert: cacert === undefined ? '' : readPem('--external-ca', cacert),
    ...(options.length === 0 ? {} : { Options: Object.fromEntries(options) }),
  }
}

/** @throws ShoalError `bad-flag` */
export function readPem(flag: string, path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'bad-flag', `${flag}: cannot read ${path}: ${messageOf(cause)}`, { cause })
  }
}
