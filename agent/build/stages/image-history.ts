import type { ImageConfigFile } from '../../engine/image/image-config.ts'

export type HistoryEntry = NonNullable<ImageConfigFile['history']>[number]

/** Comment of history entries, by which tools recognize BuildKit's format. */
const COMMENT = 'buildkit.dockerfile.v0'

/**
 * Entry of an instruction that changes only the configuration.
 * @param createdMs if undefined, datedHistory() fills it in
 */
export function configEntry(createdBy: string, createdMs: number | undefined): HistoryEntry {
  return {
    ...(createdMs === undefined ? {} : { created: new Date(createdMs).toISOString() }),
    created_by: createdBy,
    comment: COMMENT,
    empty_layer: true,
  }
}

/** Entry of an instruction that may change files. */
export function filesEntry(createdBy: string, createdMs: number, hasLayer: boolean): HistoryEntry {
  return {
    created: new Date(createdMs).toISOString(),
    created_by: createdBy,
    comment: COMMENT,
    ...(hasLayer ? {} : { empty_layer: true }),
  }
}

/**
 * Gives undated entries a neighbour's time, so that an unchanged build gets the same image id. The first group of
 * consecutive undated entries takes the time of the next dated entry, if there is one. All others take that of the
 * preceding dated entry.
 */
export function datedHistory(history: readonly HistoryEntry[]): readonly HistoryEntry[] {
  const firstUndated = history.findIndex(({ created }) => created === undefined)
  let last =
    history.slice(Math.max(firstUndated, 0)).find(({ created }) => created !== undefined)?.created ??
    history.findLast(({ created }) => created !== undefined)?.created
  let hasSeenUndated = false
  return history.map(entry => {
    if (entry.created !== undefined) {
      if (hasSeenUndated) last = entry.created
      return entry
    }
    hasSeenUndated = true
    return last === undefined ? entry : { ...entry, created: last }
  })
}
