import { Limiter } from '../../base/async/limiter.ts'

const CONCURRENT_MIN = 8
const CONCURRENT_SHARE = 0.2

/**
 * Examines nodes a few at a time: each opens a TLS connection to this manager, and all at once can stall a busy one.
 * After a suspect result it examines them all at once, because only nodes that listen for each other's probes can tell
 * the direction of a blocked path, and because the timeouts of silent nodes would add up.
 */
export async function examineNodes<Node, Result>(
  nodes: readonly Node[],
  examine: (node: Node) => Promise<Result>,
  isSuspect: (result: Result) => boolean,
): Promise<readonly Result[]> {
  if (nodes.length > CONCURRENT_MIN) {
    const limiter = new Limiter(Math.max(CONCURRENT_MIN, CONCURRENT_SHARE * nodes.length))
    let isAnySuspect = false
    const examineInTurn = async (node: Node): Promise<readonly Result[]> => {
      if (isAnySuspect) return []
      const result = await examine(node)
      isAnySuspect ||= isSuspect(result)
      return [result]
    }
    const results = (await Promise.all(nodes.map(node => limiter.run(() => examineInTurn(node))))).flat()
    if (!results.some(isSuspect)) return results
  }
  return Promise.all(nodes.map(examine))
}
