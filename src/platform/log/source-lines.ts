import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findOrigin, type SourceMapFile } from './find-origin.ts'

/** Position in a module, or in the command line's bundle. */
const COMPILED_PLACE = /(file:\/\/[^\s()]+\.js|\/[^\s()]+\.cjs):(\d+):(\d+)/
const KNOWN_PLACES_MAX = 2000

/**
 * Maps stack traces to the TypeScript sources. A source map is read for each new position, and only the result is
 * cached. Node's --enable-source-maps reads all maps at start, which costs time and memory.
 */
export function nameSourceLines(): void {
  const known = new Map<string, string>()
  Error.prepareStackTrace = (error, frames) => {
    if (known.size > KNOWN_PLACES_MAX) known.clear()
    const maps = new Map<string, SourceMapFile | undefined>()
    const inSource = (place: string, url: string, line: string, column: string): string => {
      let named = known.get(place)
      if (named !== undefined) return named
      if (!maps.has(url)) maps.set(url, readMap(url))
      const map = maps.get(url)
      const origin = map && findOrigin(map, Number(line), Number(column))
      named = origin ? `${resolve(dirname(pathOf(url)), origin.source)}:${origin.line}:${origin.column}` : place
      known.set(place, named)
      return named
    }
    // oxlint-disable-next-line typescript/no-base-to-string -- the type of frames leaves out their toString
    const lines = frames.map(frame => `    at ${String(frame).replace(COMPILED_PLACE, inSource)}`)
    return [headOf(error), ...lines].join('\n')
  }
}

/** The first line as V8 formats it, also for values that are no Error or have no prototype. */
function headOf(error: Error): string {
  return Error.prototype.toString.call(error)
}

/** Undefined for packages without source maps. */
function readMap(url: string): SourceMapFile | undefined {
  try {
    return JSON.parse(readFileSync(`${pathOf(url)}.map`, 'utf8')) as SourceMapFile
  } catch {
    return undefined
  }
}

function pathOf(place: string): string {
  return place.startsWith('file:') ? fileURLToPath(place) : place
}
