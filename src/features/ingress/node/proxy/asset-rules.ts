import { sha256Hex } from '../../../../system/sha256.ts'
import type { AssetFile } from '../assets/asset-store.ts'
import { TEXT as LUA_KEPT_ASSET } from './kept-asset.lua.js'
import { quoted } from './quote.ts'
import type { RouteGroup } from './route-groups.ts'
import { joinLines } from './rule-helpers.ts'

export const ASSET_MAP = 'assets.map'
const SCRIPT = 'kept-asset.lua'
/** The map's keys are digests, so that paths need no escaping. */
const KEY_BYTES = 16

/** The assets that the proxy answers itself, because a task may lack them. */
export interface KeptAssets {
  /** HAProxy's root directory, since it may not enter the data root from outside. */
  readonly folder: string
  /** The services that have assets, by id, each with its lines of the map. */
  readonly services: ReadonlyMap<string, { readonly lines: string }>
}

export function isSameAssets(a: KeptAssets | undefined, b: KeptAssets | undefined): boolean {
  const entries = [...(a?.services ?? [])]
  return (
    a?.services.size === b?.services.size && entries.every(([id, { lines }]) => b?.services.get(id)?.lines === lines)
  )
}

export function assetMapLines(serviceId: string, files: readonly AssetFile[]): string {
  const keyOf = ({ path, port }: AssetFile): string =>
    sha256Hex(path + keySuffix(serviceId, port)).slice(0, 2 * KEY_BYTES)
  return joinLines(files.map(file => `${keyOf(file).toUpperCase()} ${file.digest}`))
}

export function assetFiles(assets: KeptAssets | undefined): Readonly<Record<string, string>> {
  if (assets === undefined) return {}
  return { [SCRIPT]: LUA_KEPT_ASSET, [ASSET_MAP]: [...assets.services.values()].map(({ lines }) => lines).join('') }
}

/** Lines for the `global` section. */
export function assetSettings(assets: KeptAssets | undefined, folder: string): readonly string[] {
  return assets === undefined ? [] : [`  chroot ${quoted(assets.folder)}`, `  lua-load-per-thread ${folder}/${SCRIPT}`]
}

/** Rules that answer a request for a kept file. They follow the middlewares, so a route's login covers its files. */
export function assetRules({ members }: RouteGroup, assets: KeptAssets | undefined, folder: string): readonly string[] {
  const lookUps = members.flatMap(({ serviceId = '', port }) => {
    if (assets?.services.has(serviceId) !== true) return []
    const key = `path,url_dec,concat(${keySuffix(serviceId, port)}),sha2,bytes(0,${KEY_BYTES}),hex`
    return `http-request set-var(txn.asset) ${key},map_str(${folder}/${ASSET_MAP}) if { path -m sub . } METH_GET`
  })
  if (lookUps.length === 0) return []
  return [...lookUps, 'http-request use-service lua.kept_asset if { var(txn.asset) -m found }']
}

function keySuffix(serviceId: string, port: number): string {
  return `@${serviceId}:${port}`
}
