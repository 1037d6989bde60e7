/** load-balancers.test.ts runs the page's configuration of keepalived. */
import { testPage } from './reader/reader.ts'

testPage('https', {}, async reader => {
  await reader.publish('1.0.0')
  return { failing: ['shoal ingress check'] }
})
