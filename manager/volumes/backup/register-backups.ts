import { BACKUP_NODE_RPC, BACKUPS_RPC } from '../../../src/api/codec/methods.ts'
import { splitFirst, unaryHandler, type RpcServer } from '../../../src/base/rpc.ts'
import { nodeIdOf, type BackupService } from './backup-service.ts'

/** @param service that of the present leadership; throws if this manager no longer leads */
export function registerBackupService(server: Pick<RpcServer, 'handle'>, service: () => BackupService): void {
  server.handle(
    BACKUPS_RPC.start,
    unaryHandler((request, caller) => service().backUp(request, caller)),
  )
  server.handle(
    BACKUPS_RPC.cancel,
    unaryHandler((request, caller) =>
      service()
        .cancel(request, caller)
        .then(() => ({})),
    ),
  )
  server.handle(
    BACKUPS_RPC.status,
    unaryHandler(async () => service().status()),
  )
  server.handle(BACKUPS_RPC.find, async function* (requests, caller) {
    yield await service().find((await splitFirst(requests)).first, caller)
  })
  server.handle(BACKUPS_RPC.restore, async function* (requests, caller) {
    yield await service().restore((await splitFirst(requests)).first, caller)
  })
  server.handle(
    BACKUP_NODE_RPC.claim,
    unaryHandler(async ({ jobId }, caller) => service().claim(jobId, caller)),
  )
  server.handle(
    BACKUP_NODE_RPC.report,
    unaryHandler((request, caller) =>
      service()
        .report(request, caller)
        .then(() => ({})),
    ),
  )
  server.handle(BACKUP_NODE_RPC.watchSearches, async function* (_requests, caller) {
    yield* service().searches.watch(nodeIdOf(caller), service().signalOf(caller))
  })
  server.handle(
    BACKUP_NODE_RPC.answerSearch,
    unaryHandler(async (answer, caller) => {
      service().searches.answer(nodeIdOf(caller), answer)
      return {}
    }),
  )
}
