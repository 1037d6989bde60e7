import { binarySize, exactSize } from '../../base/human-size.ts'

/** A service's memory settings in a generated stack file. Their indentation tells them from variables and labels. */
const MEMORY_SETTING =
  /^( {4}(?:mem_limit|mem_reservation|shm_size): | {8}(?:limits|reservations):\n(?: {10}.*\n)*? {10}memory: )"(\d+)"$/gm

/** A generated stack file with its memory sizes as people write them: `64M` for `"67108864"`. */
export function withSizeUnits(file: string): string {
  return file.replace(MEMORY_SETTING, (_, key: string, bytes: string) => `${key}"${exactSize(Number(bytes))}"`)
}

/** `3 tasks`, `1 task`. */
export function counted(count: number, one: string, several = `${one}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : several}`
}

/** `1.5 GiB` */
export function size(bytes: number): string {
  return binarySize(Math.max(0, bytes), bytes / 1024 ** Math.floor(Math.log2(bytes) / 10) < 999.5 ? 3 : 4).replace(
    /(?<=\d)(?=[A-Za-z])/,
    ' ',
  )
}

export function percent(share: number): string {
  return `${Math.round(share * 100)} %`
}

/** A response time: `70 ms`, `1.2 s`. */
export function latency(ms: number): string {
  return ms < 999.5 ? `${Number(ms.toFixed(ms < 10 ? 1 : 0))} ms` : `${Number((ms / 1000).toFixed(1))} s`
}

/** In its largest unit: `14 min`. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000))
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`
}

/** In the browser's time zone: `16:08:41`. */
export function timeOfDay(atMs: number): string {
  return new Date(atMs).toTimeString().slice(0, 8)
}

/** `Dec 27 16:08:41` */
export function dayAndTime(atMs: number): string {
  return `${new Date(atMs).toDateString().slice(4, 10)} ${timeOfDay(atMs)}`
}

/** The tag of an image, or its name if it has none. */
export function tagOf(image: string): string {
  return /:([^:/]+)$/.exec(image)?.[1]?.slice(0, 20) ?? image
}

/** The first sentence of a text, without its full stop. */
export function firstSentence(text: string): string {
  return text.replace(/\.(\s[^]*)?$/, '')
}

/** With a capital letter and a full stop. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`
}
