import { GPU_CDI_KIND, gpuCdiName, GPU_REMEDY } from '../../src/api/engine/gpu-names.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { isGpuKind, isNameOfGpu } from '../../src/api/swarm/host/gpus.ts'
import { type CdiFile, readSpecs } from '../engine/runtime/cdi-specs.ts'

/**
 * The generic resources of a node: those of `node-generic-resources`, and the GPUs of its CDI files. If the setting
 * names or counts GPUs, only those are offered.
 * @param configured "ssd=2" is a count, "gpu=UUID-1" one of a named set
 */
export function offeredResources(
  configured: readonly string[],
  cdiFolders: readonly string[],
): readonly GenericResource[] {
  const resources = configured.map(parseResource)
  const cards = findGpus(readSpecs(cdiFolders))
  const limits = resources.filter(({ kind }) => isGpuKind(kind))
  if (cards.length === 0 || limits.length === 0) return [...resources, ...cards]
  const count = limits.reduce((sum, { discrete = 1 }) => sum + discrete, 0)
  const offered = limits.some(isGpuUuid)
    ? cards.filter(card => limits.some(({ named = '' }) => isNameOfGpu(card, named)))
    : cards.slice(0, count)
  return [...resources.filter(resource => !isMissingGpu(resource, cards)), ...offered]
}

/** Warnings for `docker info` about invalid CDI files, and about configured cards that no file describes. */
export function deviceWarnings(configured: readonly string[], cdiFolders: readonly string[]): readonly string[] {
  const files = readSpecs(cdiFolders)
  const cards = findGpus(files)
  const invalid = files.filter(({ spec }) => spec === undefined)
  const missing = configured.map(parseResource).filter(resource => isMissingGpu(resource, cards))
  return [
    ...invalid.map(({ path }) => `WARNING: ${path} is ignored: it is unreadable, or not a valid CDI file`),
    ...missing.map(
      ({ named }) => `WARNING: No CDI file describes ${named}. Correct node-generic-resources, or ${GPU_REMEDY}`,
    ),
  ]
}

function parseResource(text: string): GenericResource {
  const at = text.indexOf('=')
  const [kind, value] = [text.slice(0, at), text.slice(at + 1)]
  return /^\d+$/.test(value) ? { kind, discrete: Number(value) } : { kind, named: value }
}

function isGpuUuid({ kind, named = '' }: GenericResource): boolean {
  return isGpuKind(kind) && /^(GPU|MIG)-/.test(named)
}

function isMissingGpu(resource: GenericResource, cards: readonly GenericResource[]): boolean {
  return isGpuUuid(resource) && !cards.some(card => isNameOfGpu(card, resource.named ?? ''))
}

/** nvidia-ctk lists each card by index and by UUID. The UUID is the longer name, and is stable across reboots. */
function findGpus(files: readonly CdiFile[]): readonly GenericResource[] {
  const devices = deviceNodesByName(files)
  // "all" is a card only where it is the only device, as under WSL.
  if (devices.size > 1) devices.delete('all')
  const cards = new Map<string, readonly string[]>()
  for (const [name, nodes] of devices) cards.set(nodes, [...(cards.get(nodes) ?? []), name])
  return [...cards.values()].map(names => {
    const [id = '', ...aliases] = names.toSorted((a, b) => b.length - a.length)
    return { kind: 'gpu', named: gpuCdiName(id), ...(aliases.length > 0 && { aliases: aliases.join() }) }
  })
}

/**
 * Maps each GPU's CDI name to its device node paths. Only the highest-priority folder with GPU files counts: another
 * may describe cards that the host no longer has.
 */
function deviceNodesByName(all: readonly CdiFile[]): Map<string, string> {
  const files = all.filter(({ spec }) => spec?.kind === GPU_CDI_KIND)
  const highest = Math.max(...files.map(({ priority }) => priority))
  const devices = files.flatMap(({ spec, priority }) => (priority === highest ? (spec?.devices ?? []) : []))
  return new Map(
    devices.flatMap(({ name, containerEdits: edits }) =>
      typeof name === 'string' ? [[name, edits?.deviceNodes?.map(({ path }) => path).join() || name] as const] : [],
    ),
  )
}
