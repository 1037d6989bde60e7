import type { Service } from '../../../api/engine/swarm-json.ts'
import { stackImageName } from '../../../api/swarm/stack-image-names.ts'
import type { StackModel } from '../../../compose/model.ts'
import type { Project } from '../../../compose/project/adapt-project.ts'
import { withStoredFolders, type ShippedFolder, type StoredFolder } from '../../../compose/project/ship-mounts.ts'
import type { CliContext } from '../../cli-context.ts'
import { stackServices } from '../deploy/stack-services.ts'
import { storeArchive } from '../../../features/cluster-images/cli/store-archive.ts'
import { contentKey, filesChanged, packFolder } from './pack-folder.ts'

/**
 * Stores the mounted folders that have changed as images in the cluster.
 * @returns the model to deploy
 * @throws ShoalError `files-changed`, `managers-outdated`
 */
export async function storeProject(context: CliContext, { stack, model, folders }: Project): Promise<StackModel> {
  if (folders.length === 0) return model
  const running = await stackServices(context, stack)
  const stored = new Map<string, StoredFolder>()
  for (const folder of folders) stored.set(folder.name, await store(context, stack, folder, running))
  return withStoredFolders(model, stored)
}

/**
 * Files keep their times, from which web servers make ETags. A fresh checkout has other times, and must replace no
 * task. So the path in the image names the content, and an image that the stack mounts with that path is used again.
 */
async function store(
  context: CliContext,
  stack: string,
  folder: ShippedFolder,
  running: readonly Service[],
): Promise<StoredFolder> {
  const name = stackImageName(stack, folder.name)
  const subpath = await contentKey(folder, context.signal)
  const same = running
    .flatMap(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [])
    .find(({ Source = '', ImageOptions }) => Source.startsWith(`${name}:`) && ImageOptions?.Subpath === subpath)
  if (same?.Source !== undefined) return { reference: same.Source, subpath }
  const reference = await storeArchive(context, { stack, name, open: () => packFolder(folder, subpath) })
  if ((await contentKey(folder, context.signal)) !== subpath) throw filesChanged(`the files of ${name}`)
  return { reference, subpath }
}
