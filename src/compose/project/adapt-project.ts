import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { Faults } from '../load/faults.ts'
import type { StackModel } from '../model.ts'
import type { SopsFiles } from '../sops/sops-files.ts'
import { withOverlays } from './adapt-networks.ts'
import { withComposeDefaults, withKeptVolumes } from './adapt-services.ts'
import { checkConversion, checkMeanings, type ClusterFacts } from './check-project.ts'
import { isWithin } from './local-tree.ts'
import { MountShipper, type ShippedFolder } from './ship-mounts.ts'

export interface ProjectOptions extends ClusterFacts {
  readonly stack: string
  /** The folder of the first file. */
  readonly folder: string
  /** Only the mounts change; everything else means what it does for `stack deploy`. */
  readonly keepsMeanings?: boolean | undefined
  /** Decrypts mounted files; then call within its run(). */
  readonly sops?: SopsFiles | undefined
}
export interface Project {
  readonly stack: string
  /** Can be deployed once `folders` are stored: `withStoredFolders()`. */
  readonly model: StackModel
  readonly folders: readonly ShippedFolder[]
  readonly warnings: readonly string[]
}

/**
 * Turns a model that was written for Compose on one computer into one that does the same on a cluster.
 * @throws ShoalError `bad-stack-file` with all that must be changed
 */
export function adaptProject(loaded: StackModel, options: ProjectOptions): Project {
  const faults = new Faults()
  const root = rootOf(realpathSync.native(options.folder))
  const shipper = new MountShipper({ ...options, root }, faults)
  let model: StackModel
  if (options.keepsMeanings === true) model = shipper.ship(loaded)
  else {
    checkMeanings(loaded, root, options, faults)
    model = withComposeDefaults(shipper.ship(withKeptVolumes(withOverlays(loaded, faults), faults)))
  }
  checkConversion(model, options.stack, faults)
  faults.throwAny()
  return { stack: options.stack, model, folders: shipper.folders, warnings: faults.warnings }
}

/** The git checkout that has the folder, so that `../nginx.conf` works. A home in git would bring its keys along. */
function rootOf(folder: string): string {
  for (let above = folder; !isWithin(above, homedir()) && dirname(above) !== above; above = dirname(above))
    if (existsSync(join(above, '.git'))) return above
  return folder
}
