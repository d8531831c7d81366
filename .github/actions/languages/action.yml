name: languages
description: Installs the toolchains of the clients, the examples, the labs and the manual's site, other than Go.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v7
      with:
        python-version: "3.15"
    - uses: actions/setup-node@v7
      with:
        node-version: "26"
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: "25"
    - name: Install Maven with the runner's own Maven
      shell: bash
      working-directory: ${{ runner.temp }}
      env:
        VERSION: 3.10.3
      run: |
        mvn --quiet --batch-mode dependency:copy "-Dartifact=org.apache.maven:apache-maven:$VERSION:tar.gz:bin" -DoutputDirectory=.
        tar -xzf "apache-maven-$VERSION-bin.tar.gz"
        echo "$PWD/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
