User.create!(name: "ada", password: "sesame")
