registry: {enabled: false}
p2p: {enabled: true}
