configuration:
  prune: true
  rotateSecrets: true
  loginSecret: my-login
  secrets: [my-robots]
  document: |
    projects:
      - name: from-chart
        robots:
          - name: ci
            description: 'no: "{{ a }}" $(B) é'
            permissions: ["repository:pull"]
            secret: {file: /secrets/my-robots/ci}
