import { splitPair } from '../../base/text/parse-values.ts'
import { badValue } from './values.ts'

const ULIMITS = 'core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(
  ' ',
)

/** A ulimit of the API; -1 for unlimited. */
interface Ulimit {
  readonly Name: string
  readonly Soft: number
  readonly Hard: number
}

/** `nofile=1024:2048`, or one number for both limits. */
export function ulimitOf(given: string): Ulimit {
  const [name, values = ''] = splitPair(given)
  const [soft = '', hard = soft, ...more] = values.split(':')
  const isNumber = (text: string): boolean => /^(-1|\d+)$/.test(text)
  if (!ULIMITS.includes(name)) throw badValue('ulimit', given, `the name is one of ${ULIMITS.join(', ')}`)
  if (!isNumber(soft) || !isNumber(hard) || more.length > 0)
    throw badValue('ulimit', given, 'it is NAME=SOFT[:HARD], with numbers or -1 for no limit')
  const limit = { Name: name, Soft: Number(soft), Hard: Number(hard) }
  if (limit.Hard !== -1 && (limit.Soft === -1 || limit.Soft > limit.Hard))
    throw badValue('ulimit', given, 'the soft limit exceeds the hard limit')
  return limit
}
