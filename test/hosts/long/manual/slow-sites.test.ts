import { testPage } from './reader/reader.ts'

const PAGE = '#!/bin/sh\\necho; head -c 8000000 /dev/zero | sha256sum\\n'

testPage('slow-sites', {}, async reader => {
  await reader.publish(
    '1.0.0',
    `mkdir -p /www/cgi-bin; printf '${PAGE}' >/www/cgi-bin/page; chmod +x /www/cgi-bin/page`,
  )
  const labels = { 'shoal.http': 'shop.test', 'shoal.http.port': '8000', 'shoal.http.tls': 'off' }
  const web = { image: 'registry.example.com/shop/web:1.0.0', deploy: { labels } }
  reader.save('compose.yaml', JSON.stringify({ services: { web } }))
  await reader.ok('shoal swarm update --http-ingress true')
  const visit = "curl -sf -H 'Host: shop.test' http://10.99.0.1/cgi-bin/page"
  return { before: { 'service why': async () => reader.ok(`for i in $(seq 12); do ${visit}; done`) } }
})
