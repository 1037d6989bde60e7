/**
 * The manager process: consensus, the replicated store, control loops. The daemon starts it with the path of its
 * configuration. It outlives the daemon.
 */
import { createReadStream, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Proxies } from '../../system/proxy-rules.ts'
import { systemRoots } from '../../system/system-roots.ts'
import { Manager } from '../../../manager/manager.ts'
import type { RestoredState } from '../../../manager/restored-cluster.ts'
import { warmCodecs } from '../../api/codec/warm-codecs.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { managerFeatures } from '../../features/manager.ts'
import { AcmeAuthority } from '../../platform/acme/acme-authority.ts'
import { BLOB_FOLDER, BlobFolder } from '../../platform/files/blob-folder.ts'
import { openBackup } from '../../platform/backup/open-backup.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import { inNextTurn } from '../../platform/clock/next-turn.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { PinoLogger } from '../../platform/log/pino-logger.ts'
import { nameSourceLines } from '../../platform/log/source-lines.ts'
import { queryPrometheus } from '../../platform/metrics/query-prometheus.ts'
import { callCsi } from '../../platform/rpc/call-csi.ts'
import { GrpcDialer } from '../../platform/rpc/grpc-dialer.ts'
import { GrpcServer } from '../../platform/rpc/grpc-server.ts'
import { createSecurePost } from '../../platform/rpc/secure-post.ts'
import { V8Heap } from '../../platform/processes/buffer-collector.ts'
import { HeapTrimmer, mallocTrim } from '../../platform/processes/heap-trimmer.ts'
import { IdleCollector } from '../../platform/processes/idle-collector.ts'
import { limitHeapGrowth } from '../../platform/processes/old-generation.ts'
import { YoungGeneration } from '../../platform/processes/young-generation.ts'
import { KeyRing } from '../../platform/storage/key-ring.ts'
import { LevelStore } from '../../platform/storage/level-store.ts'
import { ThreadedLog } from '../../platform/storage/threaded-log.ts'
import { ManagerFailureFile } from '../../node/manager-failure-file.ts'
import { readProxies } from '../config/proxy-file.ts'
import { FolderWatcher } from './folder-watcher.ts'
import { withDiskUsage } from './disk-full-reason.ts'
import type { ClusterRestore, ManagerConfig, ManagerOrders } from '../../node/manager-config.ts'
import { markRetired, removeRetiredState } from '../../node/retired-state.ts'
import { ManagerSecrets } from './manager-secrets.ts'
import { SecretPlugins } from './secret-plugins.ts'
import { UMASK } from '../umask.ts'
import { WatchedCertificates } from './watched-certificates.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { clockRecordIn, isSynchronized, WatchedClock } from '../watched-clock.ts'

const STDIN = 0
const CONFIG_PATH = process.argv[2] ?? ''
/** The daemon restarts the process after any other exit status. */
const EXIT_REMOVED = 3
/** The first second belongs to the election or the join. */
const WARM_UP_AFTER_MS = 1000

async function main(config: ManagerConfig, orders: ManagerOrders): Promise<void> {
  const logger = PinoLogger.create(config.logLevel).with({ process: 'manager' })
  const random = new CryptoRandom()
  // Only the daemon writes the record.
  const record = { read: () => clockRecordIn(dirname(dirname(config.stateFolder))).read() }
  const clock = new WatchedClock({ system: new SystemClock(), record, isSynchronized, logger })
  new TaskGroup(logger).run('watch the clock', signal => clock.watch(signal))
  const youngGeneration = new YoungGeneration(clock)
  const heap = new V8Heap()
  limitHeapGrowth(heap)
  const ring = new KeyRing()
  ring.use({
    keys: orders.ring.keys.map(({ id, key }) => ({ id, key: Uint8Array.from(Buffer.from(key, 'base64')) })),
    isSealing: orders.ring.isSealing,
  })
  const certificates = await WatchedCertificates.open(config.certificateFolder, ring, logger)
  const credentials = certificates.source
  removeRetiredState(config.stateFolder)
  const isFirstStart = !existsSync(config.stateFolder)
  mkdirSync(config.stateFolder, { recursive: true, mode: 0o700 })
  const secrets = await ManagerSecrets.open({
    keyPath: join(config.stateFolder, 'keys.json'),
    ring,
    random,
    openStore: () => LevelStore.open(join(config.stateFolder, 'state')),
    openLog: keys =>
      ThreadedLog.open(join(config.stateFolder, 'raft'), {
        owner: { clusterId: config.clusterId, nodeId: config.nodeId },
        keys,
      }),
  })
  const { kv, log } = secrets
  const blobs = new BlobFolder(join(dirname(config.stateFolder), BLOB_FOLDER))
  const secretPlugins = new SecretPlugins({ clock })
  const proxies = (): Promise<Proxies> => readProxies(dirname(CONFIG_PATH))
  const manager = await Manager.start({
    clock,
    random,
    logger,
    kv,
    log,
    dialer: new GrpcDialer({ credentials }),
    server: new GrpcServer({ credentials, logger }),
    localServer: new GrpcServer({ credentials, logger }),
    listenAddress: config.listenAddress,
    localAddress: `unix:${config.socketPath}`,
    advertiseAddress: config.advertiseAddress,
    nodeId: config.nodeId,
    clusterId: config.clusterId,
    later: inNextTurn,
    post: createSecurePost(credentials),
    queryMetric: async (...query) => queryPrometheus(...query, await proxies()),
    callCsi,
    features: managerFeatures({
      network: { roots: systemRoots, proxies, clock },
      certificateAuthority: new AcmeAuthority(systemRoots, clock, proxies),
      readBlob: (digest, offset) => blobs.read(digest, offset),
    }),
    askSecretPlugin: (plugin, question) => secretPlugins.ask(plugin, question),
    ...(orders.bootstrap === undefined ? {} : { bootstrap: orders.bootstrap }),
    ...(orders.forceNewCluster === undefined ? {} : { forceNewCluster: orders.forceNewCluster }),
    ...(config.joinAddress === undefined ? {} : { joinAddress: config.joinAddress }),
    ...(config.contacts === undefined ? {} : { contacts: config.contacts }),
    ...(orders.restore === undefined ? {} : { restore: restoredState(orders.restore) }),
    ...(config.raftTickMs === undefined ? {} : { raftTickMs: config.raftTickMs }),
    pid: process.pid,
    onStop: () => {
      process.kill(process.pid, 'SIGTERM')
    },
    onNodeKeys: state => {
      const rotated = secrets.use(state)
      certificates.reload()
      rotated?.then(
        () => logger.info('the raft log continues under a new key'),
        (err: unknown) => logger.error('the raft log could not go on under a new key', { err }),
      )
    },
  }).catch((error: unknown) => {
    // This manager never took part, so a demotion need not keep its folder.
    if (isFirstStart && (hasCode(error, 'address-in-use') || hasCode(error, 'cannot-listen')))
      markRetired(config.stateFolder, 'removed')
    throw error
  })
  failureNote().clear()
  clock.after(WARM_UP_AFTER_MS, warmCodecs)
  const collector = new IdleCollector(clock)
  const trimmer = new HeapTrimmer(heap, clock, mallocTrim())
  const guard = new FolderWatcher(
    [config.stateFolder, join(config.stateFolder, 'raft'), join(config.stateFolder, 'state')],
    clock,
    path => {
      // Exits at once, because further writes would be lost.
      logger.error('the folder of this manager was removed or replaced while it ran', { path })
      failureNote().write(
        `the folder ${path} was removed or replaced while this manager ran: it ended, and is started again with ` +
          'what is there now. Stop the daemon, then its manager, before you touch their folders',
      )
      process.exit(1)
    },
  )
  const end = (exitCode: number): void => {
    guard[Symbol.dispose]()
    void collector[Symbol.asyncDispose]()
    void trimmer[Symbol.asyncDispose]()
    youngGeneration[Symbol.dispose]()
    certificates[Symbol.dispose]()
    manager[Symbol.asyncDispose]()
      .then(() => log[Symbol.asyncDispose]())
      .then(() => kv[Symbol.asyncDispose]())
      .then(
        () => process.exit(exitCode),
        (err: unknown) => {
          logger.error('stopping failed', { err })
          process.exit(1)
        },
      )
  }
  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    process.once(signal, () => void manager.handOver().finally(() => end(0)))
  const stop = await manager.stopped
  if (stop.kind === 'disposed') return
  if (stop.kind === 'failed') {
    failureNote().write(withDiskUsage(messageOf(stop.error), config.stateFolder))
    logger.error('this manager takes part no more', { err: stop.error })
  } else {
    // If this node becomes a manager again, it starts as a new one.
    markRetired(config.stateFolder, stop.kind)
    logger.warn(
      stop.kind === 'removed'
        ? 'this manager was removed from the cluster'
        : 'the cluster was started anew from another manager while this one was away: its state is put aside, and ' +
            'it takes the role that it has there',
    )
  }
  end(stop.kind === 'failed' ? 1 : EXIT_REMOVED)
}

function restoredState({ file, passphrase, ...options }: ClusterRestore): RestoredState {
  return { records: () => openBackup(createReadStream(file), passphrase), ...options }
}

/** Stored beside the configuration, where the daemon reads it. */
function failureNote(): ManagerFailureFile {
  return new ManagerFailureFile(dirname(CONFIG_PATH))
}

nameSourceLines()

process.on('unhandledRejection', (error: unknown) => {
  process.stderr.write(
    `unhandled rejection in the manager: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
  )
  process.exit(70)
})

process.umask(UMASK)
// Empty when the daemon ended before it wrote any. It does not know this process then.
const orders = readFileSync(STDIN, 'utf8')
if (orders === '') process.exit(0)
const config = JSON.parse(readFileSync(CONFIG_PATH, 'utf8')) as ManagerConfig
try {
  await main(config, JSON.parse(orders) as ManagerOrders)
} catch (error) {
  failureNote().write(withDiskUsage(messageOf(error), config.stateFolder))
  process.stderr.write(`shoal manager: ${messageOf(error)}\n`)
  process.exit(1)
}
