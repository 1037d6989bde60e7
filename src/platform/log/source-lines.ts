import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { dirname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Position in a module, or in the command line's bundle. */
const COMPILED_PLACE = /(file:\/\/[^\s()]+\.js|\/[^\s()]+\.cjs):(\d+):(\d+)/

/**
 * Maps stack traces to the TypeScript sources. Source maps are read on demand; Node's --enable-source-maps reads all of
 * them at start, which costs time and memory.
 */
export function nameSourceLines(): void {
  const maps = new Map<string, SourceMap | undefined>()
  const mapOf = (url: string): SourceMap | undefined => {
    if (!maps.has(url)) maps.set(url, readMap(url))
    return maps.get(url)
  }
  Error.prepareStackTrace = (error, frames) =>
    // oxlint-disable-next-line typescript/no-base-to-string -- the type of frames leaves out their toString
    [headOf(error), ...frames.map(frame => `    at ${inSource(String(frame), mapOf)}`)].join('\n')
}

/** The first line as V8 formats it, also for values that are no Error or have no prototype. */
function headOf(error: Error): string {
  return Error.prototype.toString.call(error)
}

function inSource(frame: string, mapOf: (url: string) => SourceMap | undefined): string {
  return frame.replace(COMPILED_PLACE, (place, url: string, line: string, column: string) => {
    const origin = mapOf(url)?.findOrigin(Number(line), Number(column))
    if (origin === undefined || !('fileName' in origin)) return place
    return `${resolve(dirname(pathOf(url)), origin.fileName)}:${origin.lineNumber}:${origin.columnNumber}`
  })
}

/** Undefined for packages without source maps. */
function readMap(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(`${pathOf(url)}.map`, 'utf8')) as SourceMap['payload'])
  } catch {
    return undefined
  }
}

function pathOf(place: string): string {
  return place.startsWith('file:') ? fileURLToPath(place) : place
}
